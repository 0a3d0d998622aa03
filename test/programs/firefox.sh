# shellcheck shell=bash disable=SC2154
# Firefox trusts the internal CA, follows the redirect to HTTPS, and uses HTTP/2 and then HTTP/3.
image
pair "$(shown guides/https.md 'For a name in your LAN' | sed "s/198.18.7.23:300./$web:8080/")
frontend \"sites\" { http3 = true }"

image_with bookworm firefox-esr libnss3-tools
host desktop 198.18.7.3
echo "$vip wiki.internal" >>"$work/desktop/etc/hosts"
on lb1 "cd /root; $(shown guides/https.md 'For a name in your LAN' 2)"
cp "$work/lb1/root/skein.crt" test/programs/firefox.py "$work/desktop"
# By default, Firefox uses no HTTP/3 with a CA that the user has added.
put desktop /profile/user.js <<<'user_pref("network.http.http3.disable_when_third_party_roots_found", false);'
on desktop certutil -N --empty-password -d sql:/profile
on desktop certutil -A -n skein -t C,, -i /skein.crt -d sql:/profile
on desktop systemd-run -E HOME=/root firefox-esr --headless --marionette --profile /profile
await on desktop 'ss -Hltn sport 2828 | grep .'
on desktop python3 /firefox.py
