/*
 * The handlers of GetPicture and SetPicture, and the HTTP pages that serve
 * pictures to browsers and email clients:
 *
 *   /shop/pictures/ID                a pet's picture, as from GetPicture
 *   /shop/pictures/drawn/SPECIES/ID  a drawing; the pet needn't exist
 *   /shop/pictures/gone/SPECIES/ID   the outline that a sold pet has left
 *
 * A pet's picture is served with an ETag.
 */
#ifndef PETSTORE_PICTURES_H
#define PETSTORE_PICTURES_H

#include "petstore/v1/petstore.pb-c.h"

#include <rpcrt/server.h>

/* Add the picture pages to the server's HTTP addresses, before it listens.
 * Returns the result of rpcrt_http_add_page(). */
enum rpcrt_code shop_pictures_add_pages(struct rpcrt_server *server);

#endif
