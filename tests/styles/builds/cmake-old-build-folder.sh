# A build folder from rpcrt 0.3.17 still works after a package has upgraded rpcrt. The package's files
# are older than the folder, so CMake keeps its rules, and these are their commands.
script=$(pkg-config --variable=generator rpcrt)
proto money.proto 'package shop; message Money {}'
proto shop.proto 'package shop; import "money.proto"; message Item { Money price = 1; }'
sh "$script" check "$PWD/out/shop"
sh "$script" cmake "$PWD/out/shop" out/shop.pb-c.c protoc -I. --rpcrt_out=out shop.proto
touch -d 2020-01-01 old out/shop.changed
sh "$script" check "$PWD/out/shop"
[ -z "$(find out/shop.changed -newer old)" ]
touch -d "@$(($(date +%s) + 86400))" money.proto
sh "$script" check "$PWD/out/shop"
[ -n "$(find out/shop.changed -newer old)" ]
