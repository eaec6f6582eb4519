// An OpenID Connect issuer on loopback, by the npm package oidc-provider. Each start has a new key.
//
//   node issuer.mjs PACKAGES PORT rsa|ec
//
// PACKAGES is the directory with node_modules. Its clients get tokens for the audience that they ask for as `resource`.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const [packages, port, kind] = process.argv.slice(2);
const { default: Provider } = await import(pathToFileURL(createRequire(`${packages}/`).resolve("oidc-provider")));

const claims = {
  ada: { groups: ["site-operators"] },
  bob: { groups: ["customers"], tenant: "acme" },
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

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: Object.keys(claims).map(client),
  jwks: { keys: [{ ...privateKey.export({ format: "jwk" }), kid: randomUUID() }] },
  extraTokenClaims: (_, token) => claims[token.clientId],
  ttl: { ClientCredentials: 3600 },
  features: {
    clientCredentials: { enabled: true },
    devInteractions: { enabled: false },
    resourceIndicators: {
      getResourceServerInfo: (_, audience) => ({ audience, scope: "", accessTokenFormat: "jwt", jwt: { sign: { alg } } }),
    },
  },
});
provider.listen(Number(port), "127.0.0.1", () => console.log("listening"));
