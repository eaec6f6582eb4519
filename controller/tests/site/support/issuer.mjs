// An OpenID Connect issuer on loopback, by the npm package oidc-provider. Each start has a new key.
//
//   node issuer.mjs PACKAGES PORT rsa|ec [WEB_UI]
//
// PACKAGES is the directory with node_modules. Its clients get tokens for the audience that they ask for as `resource`.
// People sign in to the web UI at the address WEB_UI by typing their name.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const [packages, port, kind, webUi] = process.argv.slice(2);
const { default: Provider } = await import(pathToFileURL(createRequire(`${packages}/`).resolve("oidc-provider")));

const claims = {
  ada: { groups: ["site-operators"] },
  bob: { groups: ["customers"], tenant: "acme" },
  vic: { groups: ["site-viewers"] },
  eve: { groups: ["visitors"], tenant: "acme" },
};
const alg = kind === "ec" ? "ES256" : "RS256";
const { privateKey } = generateKeyPairSync(kind, { modulusLength: 2048, namedCurve: "P-256" });
const client = (name) => ({
  client_id: name,
  client_secret: name,
  grant_types: ["client_credentials"],
  response_types: [],
  id_token_signed_response_alg: alg,
});
const browserClient = (client_id, authentication) => ({
  client_id,
  redirect_uris: [`${webUi}/signed-in`],
  id_token_signed_response_alg: alg,
  ...authentication,
});
const browserClients = [
  browserClient("web-ui", { client_secret: "a secret: 100% +" }),
  browserClient("public-web-ui", { token_endpoint_auth_method: "none" }),
];

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [...Object.keys(claims).map(client), ...(webUi ? browserClients : [])],
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...claims[sub] }) }),
  claims: { openid: ["sub"], groups: ["groups", "tenant"] },
  conformIdTokenClaims: false,
  pkce: { required: () => true },
  jwks: { keys: [{ ...privateKey.export({ format: "jwk" }), kid: randomUUID() }] },
  extraTokenClaims: (_, token) => claims[token.clientId],
  ttl: { ClientCredentials: 3600, IdToken: 600 },
  features: {
    clientCredentials: { enabled: true },
    devInteractions: { enabled: false },
    resourceIndicators: {
      getResourceServerInfo: (_, audience) => ({ audience, scope: "", accessTokenFormat: "jwt", jwt: { sign: { alg } } }),
    },
  },
});
// The package's own form for developers would load a font from the internet.
provider.use(async (context, next) => {
  if (!context.path.startsWith("/interaction/")) return next();
  const accountId = context.query.name;
  if (!accountId) {
    context.body = '<!doctype html><link rel="icon" href="data:,"><form><input name="name" id="account"></form>';
    return;
  }
  const { params } = await provider.interactionDetails(context.req, context.res);
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  context.redirect(await provider.interactionResult(context.req, context.res, result));
});
provider.listen(Number(port), "127.0.0.1", () => console.log("listening"));
