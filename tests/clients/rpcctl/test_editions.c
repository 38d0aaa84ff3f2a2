/*
 * rpcctl and a server whose .proto has an edition.
 */
#include "clients/rpcctl/desk.h"

#include "editions/2026/named.server.h"
#include "editions/shapes.server.h"

#include <rpcrt/reflection.h>

#define SET "--descriptors", "tests/codegen/editions/editions.binpb"

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Shapes__Explicit *request,
     Shapes__Explicit *reply)
{
    (void)self;
    (void)ctx;
    reply->text = request->text;
    reply->flag = shapes__explicit__has_count(request);
    return RPCRT_OK;
}

static enum rpcrt_code
serve(struct rpcrt_server *server, void *self)
{
    static const struct shapes_shapes_service service = {.echo = echo};

    cr_assert_eq(shapes_shapes_serve(server, &service, self), RPCRT_OK);
    return rpcrt_reflection_serve(server);
}

Test(editions, calls_by_reflection, .timeout = 60)
{
    DESK(desk, NULL);
    bed_open_with(&desk.bed, "ipc", serve, NULL);
    EXPECT_EXIT(&desk, 0,
                RPCCTL_REFLECTED(&desk, "call", "shapes.Shapes/Echo", "--json",
                                 "count=0", "text=x"));
    EXPECT_OUT(&desk, "{\"text\":\"x\",\"flag\":true}\n");
    EXPECT_EXIT(
        &desk, 0,
        RPCCTL_REFLECTED(&desk, "call", "shapes.Shapes/Echo", "--json"));
    EXPECT_OUT(&desk, "{}\n");
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "template", "Mix"));
    EXPECT_IN(desk.result.out, "\"id\": 0");
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "describe"));
    EXPECT_IN(desk.result.out, "\nedition = \"2023\";\n");
    EXPECT_IN(desk.result.out, "\n  option features.enum_type = CLOSED;\n");
    EXPECT_IN(desk.result.out, "\n  int32 count = 1 [default = 7];\n");
    EXPECT_IN(desk.result.out,
              "\n  int32 id = 8 [features.field_presence = LEGACY_REQUIRED];\n"
              "  reserved gone;\n");
}

Test(editions, says_why_a_delimited_field_is_rejected, .timeout = 60)
{
    DESK(desk, "ipc");
    cr_expect_neq(RPCCTL_REFLECTED(&desk, SET, "call", "delimited.Trees/Fails",
                                   "{\"inherited\":{}}"),
                  0);
    EXPECT_IN(desk.result.err, "DELIMITED fields are not supported");
}

Test(editions, describes_file_features_and_visibility, .timeout = 60)
{
    struct desk desk;

    EXPECT_EXIT(&desk, 0, RPCCTL_BARE(&desk, SET, "describe"));
    EXPECT_IN(desk.result.out,
              "\noption features.field_presence = IMPLICIT;\n");
    EXPECT_IN(desk.result.out, "\nedition = \"2024\";\n");
    EXPECT_IN(desk.result.out,
              "\nexport message Login {\n  export enum Kind {");
    EXPECT_IN(desk.result.out, "\nlocal message Session {");
}

static enum rpcrt_code
sew(void *self, struct rpcrt_ctx *ctx, const Named__Shirt *request,
    Named__Shirt *reply)
{
    (void)self;
    (void)ctx;
    reply->size = request->size;
    return RPCRT_OK;
}

static enum rpcrt_code
serve_2026(struct rpcrt_server *server, void *self)
{
    static const struct named_tailor_service service = {.sew = sew};

    cr_assert_eq(named_tailor_serve(server, &service, self), RPCRT_OK);
    return rpcrt_reflection_serve(server);
}

Test(editions, uses_the_json_names_of_edition_2026, .timeout = 60)
{
    DESK(desk, NULL);
    bed_open_with(&desk.bed, "ipc", serve_2026, NULL);
    EXPECT_EXIT(&desk, 0,
                RPCCTL_REFLECTED(&desk, "call", "Sew", "--json", "size=large"));
    EXPECT_OUT(&desk, "{\"size\":\"large\"}\n");
    cr_expect_neq(RPCCTL_REFLECTED(&desk, "call", "Sew", "size=huge"), 0);
    EXPECT_IN(desk.result.err, "There are: \"\", \"\xc3\xa9\\?\?/, 1.0, ");
    EXPECT_EXIT(&desk, 0, RPCCTL_REFLECTED(&desk, "describe"));
    EXPECT_IN(desk.result.out, "\nedition = \"2026\";\n");
    EXPECT_IN(desk.result.out,
              "\n  SIZE_SMALL = -1 [(pb.enumvalue.json).string = \"small\", "
              "deprecated = true];\n");
}
