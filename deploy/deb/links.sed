# deploy/deb/links.sed: rewrites the links of README.md and the guide for /usr/share/doc/naru.
s#\]\(deploy/(guide|examples)/#](\1/#g
s#\]\(deploy/CHANGELOG\.md#](changelog.gz#g
s#\]\(\.\./CHANGELOG\.md#](../changelog.gz#g
s#\]\(\.\./systemd/#](/usr/lib/systemd/system/#g
# The package has no source code, so links to it become plain text.
s#\[([^]]*)\]\((\.\./\.\./)?(broker|storage|cluster|test|tools|\.github)/[^)]*\)#\1#g
s#\[([^]]*)\]\(\.\./(container|helm)/[^)]*\)#\1#g
