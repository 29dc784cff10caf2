// An OpenID provider for the tests: node provider.js PORT SETTINGS_FILE
// The file is read for each request, so a test can change a person's claims or remove the person.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import Provider from "oidc-provider";

const [port, file] = process.argv.slice(2);
const settings = () => JSON.parse(readFileSync(file, "utf8"));
const { client, lifetime, always_refreshes: alwaysRefreshes } = settings();
const key = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ grant_types: ["authorization_code", "refresh_token"], ...client }],
  jwks: { keys: [{ ...key.export({ format: "jwk" }), kid: randomUUID() }] },
  cookies: { keys: [randomUUID()] },
  claims: { profile: ["preferred_username", "naru_role", "naru_devices"], email: ["email"] },
  conformIdTokenClaims: false,
  features: { revocation: { enabled: true } },
  ttl: { IdToken: lifetime, AccessToken: lifetime },
  ...(alwaysRefreshes && { issueRefreshToken: () => true }),
  findAccount(_context, login) {
    const claims = settings().people[login];
    return claims && { accountId: login, claims: () => ({ sub: login, ...claims }) };
  },
});
// Its pages for development would load a font from the internet.
provider.use(async (context, next) => {
  await next();
  if (typeof context.body === "string") context.body = context.body.replace(/@import.*/, "");
});
provider.listen(Number(port), "127.0.0.1");
