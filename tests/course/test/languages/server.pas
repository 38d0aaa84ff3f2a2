uses Sockets, SysUtils;

const Reply: AnsiString = 'HTTP/1.0 200 OK'#13#10'content-type: text/plain'#13#10#13#10'hello';
var
  Address: TInetSockAddr;
  Listener, Client: LongInt;
  Yes: LongInt = 1;
  Request: array[1..4096] of Byte;
begin
  Address.sin_family := AF_INET;
  Address.sin_port := htons(StrToInt(ParamStr(1)));
  Address.sin_addr := StrToNetAddr('127.0.0.1');
  Listener := fpSocket(AF_INET, SOCK_STREAM, 0);
  fpSetSockOpt(Listener, SOL_SOCKET, SO_REUSEADDR, @Yes, SizeOf(Yes));
  if (fpBind(Listener, @Address, SizeOf(Address)) <> 0) or (fpListen(Listener, 16) <> 0) then Halt(1);
  repeat
    Client := fpAccept(Listener, nil, nil);
    fpSend(Client, PChar(Reply), Length(Reply), MSG_NOSIGNAL);
    fpShutdown(Client, 1);
    while fpRecv(Client, @Request, SizeOf(Request), 0) > 0 do;
    CloseSocket(Client);
  until False;
end.
