// A server for Node.js. It notes each request, works for ?work=Nms, and responds with its name.
// Its argument limits the requests of each visitor in a minute. Those without a name share one.
const fs = require("fs"), http = require("http");
const limit = Number(process.argv[2] ?? Infinity), used = new Map();
setInterval(() => used.clear(), 60000).unref();
let trouble = new URLSearchParams();

const server = http.createServer((request, response) => {
  const {pathname: path, searchParams: query} = new URL(request.url, "http://app");
  fs.appendFileSync("requests.log", path + "\n");
  let work = parseInt(query.get("work") ?? 0) + Number(trouble.get("delay"));
  const visitor = request.headers.visitor ?? request.socket.remoteAddress;
  used.set(visitor, (used.get(visitor) ?? 0) + 1);
  if (used.get(visitor) > limit) return response.writeHead(429).end();
  if (query.has("crash")) throw new Error("a bug");
  if (query.has("block")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(query.get("block")));
  if (path == "/trouble") {
    trouble = query;
  } else if (path != "/healthz") {
    if (trouble.has("errors")) return response.writeHead(500).end();
    if (trouble.has("apology")) return response.end("sorry");
    const cold = Number(trouble.get("pages"));
    if (cold > 0) {
      trouble.set("pages", cold - 1);
      work += 1500;
    }
  }
  response.statusCode = Number(query.get("status") ?? 200);
  request.resume().on("end", () => setTimeout(() => response.end(process.env.NAME), work));
}).listen(process.env.PORT ?? 80);

server.on("upgrade", (request, socket) => {
  fs.appendFileSync("requests.log", request.url + "\n");
  const key = request.headers["sec-websocket-key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"; // RFC 6455, 1.3
  const accept = require("crypto").createHash("sha1").update(key).digest("base64");
  socket.on("error", () => {});
  setTimeout(() => {
    socket.write(`HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`);
    socket.pipe(socket);
  }, Number(trouble.get("login")));
});

process.on("SIGTERM", () => {
  server.close();
  setInterval(() => server.closeIdleConnections(), 100).unref();
});
