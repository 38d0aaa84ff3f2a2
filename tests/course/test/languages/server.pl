use strict;
use JSON::PP;
use Socket;

$SIG{PIPE} = 'IGNORE';
my $tcp = getprotobyname('tcp') or die 'no protocol tcp';
socket(my $server, PF_INET, SOCK_STREAM, $tcp) or die $!;
setsockopt($server, SOL_SOCKET, SO_REUSEADDR, 1) or die $!;
bind($server, sockaddr_in($ARGV[0], INADDR_LOOPBACK)) or die $!;
listen($server, 16) or die $!;
while (accept(my $client, $server)) {
    syswrite($client, "HTTP/1.0 200 OK\r\ncontent-type: text/plain\r\n\r\n" . decode_json('["hello"]')->[0]);
    shutdown($client, 1);
    1 while <$client>;
}
