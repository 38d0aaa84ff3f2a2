/*
 * The internal encoding of a REST route's messages.
 *
 * The port passes a request to the server as a list of items, a zero byte, and
 * the body. An item is a kind, a field's path, a zero byte, a decoded value and
 * a zero byte. A raw reply is a content type, a zero byte, and the data.
 */
#ifndef RPCRT_HTTP_REST_CODEC_H
#define RPCRT_HTTP_REST_CODEC_H

/* The kind of an item. The first five describe the body: a request has one of
 * them, as its first item. Its path is a field's name, "*", or "" if the route
 * has no body. */
enum http_item {
    HTTP_ITEM_JSON = 'j',
    HTTP_ITEM_MERGE_PATCH = 'e', /* only with an HTTP_ITEM_MASK to derive */
    HTTP_ITEM_PROTOBUF = 'x',
    HTTP_ITEM_RAW =
        'r', /* a google.api.HttpBody; the value is its content type */
    HTTP_ITEM_FORM = 'f', /* only if the route has no body */
    HTTP_ITEM_PATH = 'p',
    HTTP_ITEM_QUERY = 'q',
    /* The last item may name an update mask to derive from a JSON body. Its
     * value names the field that the mask applies to, is "*" for a flat request,
     * or is empty to only check that the request has a mask. */
    HTTP_ITEM_MASK = 'm'
};

/* The longest content type of a raw reply. */
#define HTTP_RAW_TYPE_MAX 255u

extern const struct rpcrt__transcoder http_transcoder;

#endif
