[port] = System.argv()
{:ok, server} = :gen_tcp.listen(String.to_integer(port), ip: {127, 0, 0, 1}, active: false, reuseaddr: true)

for {:ok, client} <- Stream.repeatedly(fn -> :gen_tcp.accept(server) end) do
  :gen_tcp.send(client, "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\nhello")
  :gen_tcp.shutdown(client, :write)
  Enum.find(Stream.repeatedly(fn -> :gen_tcp.recv(client, 0) end), &match?({:error, _}, &1))
  :gen_tcp.close(client)
end
