"""Loads a site in the Firefox of this host, by its protocol Marionette."""

import itertools
import json
import socket
import time

stream = socket.create_connection(("127.0.0.1", 2828), timeout=120).makefile("rwb")
numbers = itertools.count()


def receive():
    length = b"".join(iter(lambda: stream.read(1) or exit("Firefox has gone"), b":"))
    return json.loads(stream.read(int(length)))


def call(command, **arguments):
    text = json.dumps([0, next(numbers), "WebDriver:" + command, arguments]).encode()
    stream.write(b"%d:%s" % (len(text), text))
    stream.flush()
    _, _, error, result = receive()
    assert error is None, error
    return result


def load(url):
    """Returns the page's address, its text, and the protocol that has brought it."""
    call("Navigate", url=url)
    script = """return [location.origin, document.body.innerText.trim(),
        performance.getEntriesByType("navigation")[0].nextHopProtocol]"""
    return call("ExecuteScript", script=script, args=[])["value"]


receive()
call("NewSession")
page = ["https://wiki.internal", "hello"]
first = load("http://wiki.internal/")
assert first == page + ["h2"], first

# Firefox tries the advertised HTTP/3 in the background, and uses it for later requests.
deadline = time.monotonic() + 120
for i in itertools.count():
    later = load(f"https://wiki.internal/?{i}")
    if later == page + ["h3"]:
        break
    assert later == page + ["h2"] and time.monotonic() < deadline, later
print("Firefox has used h2 and h3")
