local server = assert(require("socket").bind("127.0.0.1", arg[1]))
while true do
    local client = server:accept()
    client:send("HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello")
    client:shutdown("send")
    client:receive("*a")
    client:close()
end
