"""Downloads into a file and uploads it, with the h2 package and its default windows of 64 KiB."""

import socket
import ssl
import sys

import h2.connection
import h2.events

context = ssl.create_default_context(cafile="localhost.crt")
context.set_alpn_protocols(["h2"])
plain = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
wire = context.wrap_socket(plain, server_hostname="localhost")
connection = h2.connection.H2Connection()
connection.initiate_connection()


def begin(stream, method, path):
    fields = [(":method", method), (":scheme", "https"), (":authority", "localhost"), (":path", path)]
    connection.send_headers(stream, fields, end_stream=method == "GET")


def exchange(out):
    """Sends what waits, reads once, and returns whether the response has ended."""
    wire.sendall(connection.data_to_send())
    data = wire.recv(1 << 16)
    if not data:
        sys.exit("the connection was closed")
    ended = False
    for event in connection.receive_data(data):
        if isinstance(event, h2.events.DataReceived):
            out.write(event.data)
            connection.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
        elif isinstance(event, h2.events.StreamReset):
            sys.exit(str(event))
        ended = ended or isinstance(event, h2.events.StreamEnded)
    return ended


with open("got", "w+b") as got:
    begin(1, "GET", "/content")
    while not exchange(got):
        pass
    got.seek(0)
    begin(3, "POST", "/sum")
    while piece := got.read(connection.max_outbound_frame_size):
        while connection.local_flow_control_window(3) < len(piece):
            exchange(sys.stdout.buffer)
        connection.send_data(3, piece)
    connection.end_stream(3)
    while not exchange(sys.stdout.buffer):
        pass
