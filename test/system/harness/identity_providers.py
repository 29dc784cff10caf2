"""OpenID providers on loopback: oidc-provider from npm, and Keycloak."""

import json
import shutil
import subprocess
import urllib.request

from narud_server import ROOT, wait_until
from ports import free_port

CLIENT = "naru"


class ProviderProcess:
    def __init__(self, directory, issuer):
        self.directory, self.issuer, self.process = directory, issuer, None
        self.settings = f"oidc_issuer {issuer}\noidc_client_id {CLIENT}\n"

    def run(self, command, seconds):
        with open(self.directory / "provider.log", "ab") as log:
            self.process = subprocess.Popen(command, cwd=self.directory, stdout=log, stderr=log)
        wait_until(self.discovery, seconds, "the provider's discovery document")

    def discovery(self):
        assert self.process.poll() is None, (self.directory / "provider.log").read_text()
        try:
            url = f"{self.issuer}/.well-known/openid-configuration"
            with urllib.request.urlopen(url, timeout=5) as response:
                return json.load(response)
        except OSError:
            return None

    def close(self):
        if self.process:
            self.process.kill()
            self.process.wait()


class NodeProvider(ProviderProcess):
    """Any password is right. Each start has a new key, and knows no earlier login."""

    def __init__(self, directory):
        self.port = free_port()
        super().__init__(directory, f"http://127.0.0.1:{self.port}")
        self.options = {}
        shutil.copy(ROOT / "test/system/dashboard/provider/provider.js", directory / "provider.mjs")
        (directory / "node_modules").symlink_to(ROOT / "build/provider/node_modules")

    def configure(self, **options):
        self.options.update(options)
        (self.directory / "next.json").write_text(json.dumps(self.options))
        (self.directory / "next.json").replace(self.directory / "settings.json")

    def start(self, dashboard, people, secret=None, lifetime=300, always_refreshes=True):
        method = "client_secret_post" if secret else "none"
        client = {"client_id": CLIENT, "redirect_uris": [dashboard + "/"]}
        client |= {"token_endpoint_auth_method": method}
        client |= {"client_secret": secret} if secret else {}
        self.configure(
            client=client, people=people, lifetime=lifetime, always_refreshes=always_refreshes
        )
        self.run(["node", "provider.mjs", str(self.port), "settings.json"], 60)


class Keycloak(ProviderProcess):
    """A realm with Keycloak's defaults, and a public client. Each password is `secret`."""

    def __init__(self, directory):
        self.port = free_port()
        super().__init__(directory, f"http://127.0.0.1:{self.port}/realms/staff")

    def start(self, dashboard, roles_by_person, lifetime):
        (archive,) = (ROOT / "build/keycloak").glob("keycloak-*.tar.gz")
        subprocess.run(
            ["tar", "-xf", archive, "--strip-components=1"], cwd=self.directory, check=True
        )
        roles = {role for each in roles_by_person.values() for role in each}
        people = [
            {
                "username": name,
                "enabled": True,
                "email": f"{name}@fleet.example",
                "firstName": name,
                "lastName": name,
                "credentials": [{"type": "password", "value": "secret"}],
                "realmRoles": own,
            }
            for name, own in roles_by_person.items()
        ]
        realm = {
            "realm": "staff",
            "enabled": True,
            "accessTokenLifespan": lifetime,
            "roles": {"realm": [{"name": role} for role in roles]},
            "clients": [
                {"clientId": CLIENT, "publicClient": True, "redirectUris": [dashboard + "/"]}
            ],
            "users": people,
        }
        (self.directory / "data/import").mkdir(parents=True)
        (self.directory / "data/import/staff-realm.json").write_text(json.dumps(realm))
        # The script ends by replacing itself with Java.
        options = ["--http-host=127.0.0.1", f"--http-port={self.port}", "--import-realm"]
        self.run(["bin/kc.sh", "start-dev", *options], 600)
