// Uploads the download while it comes, on the same connection.
const session = require("node:http2").connect(process.argv[1], { ca: require("node:fs").readFileSync("localhost.crt") });
const up = session.request({ ":method": "POST", ":path": "/sum" });
session.request({ ":path": "/content" }).pipe(up);
up.on("end", () => session.close()).pipe(process.stdout);
