"""A page for gunicorn. It notes the request, works for ?work=Nms, and names its server."""
import os
import time


def application(request, start_response):
    request["wsgi.input"].read()
    with open("requests.log", "a") as log:
        log.write(request["PATH_INFO"] + "\n")
    query = request["QUERY_STRING"]
    time.sleep(int(query.removeprefix("work=").removesuffix("ms") or 0) / 1000)
    name = os.environ["NAME"].encode()
    start_response("200 OK", [
        ("Content-Length", str(len(name))),
        ("Access-Control-Allow-Origin", "*"),
        ("Timing-Allow-Origin", "*"),
    ])
    return [name]
