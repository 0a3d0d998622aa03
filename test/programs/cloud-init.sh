# shellcheck shell=bash disable=SC2154
# Two hosts boot with packaging/cloud-init.yaml as their user data, and become a pair. The package
# comes from a repository on their disk.
image_with bookworm cloud-init
for i in 1 2; do
	disk lb$i
	put lb$i /etc/systemd/system.conf.d/leases.conf <<<$'[Manager]\nDefaultEnvironment=SKEIN_LONG_LEASES=1'
	systemctl -q --root "$work/lb$i" enable cloud-init-local cloud-init cloud-config cloud-final
	put lb$i /etc/cloud/cloud.cfg.d/99_local.cfg <<-END
		datasource_list: [NoCloud]
		network: {config: disabled}
		growpart: {mode: "off"}
		resize_rootfs: false
		locale: false
		apt: {preserve_sources_list: true}
	END
	put lb$i /opt/skein.deb <"$SKEIN_PACKAGE"
	put lb$i /etc/apt/sources.list <<<'deb [trusted=yes] file:/opt ./'
	put lb$i /opt/Packages <<-END
		$(dpkg-deb -f "$SKEIN_PACKAGE")
		Filename: ./skein.deb
		Size: $(stat -c %s "$SKEIN_PACKAGE")
		SHA256: $(sha256sum <"$SKEIN_PACKAGE" | cut -c1-64)
	END
	printf 'instance-id: i-%s\nlocal-hostname: lb%s\n' $i $i | put lb$i /var/lib/cloud/seed/nocloud/meta-data
	here <packaging/cloud-init.yaml | sed "s/REPLACE/$(sha256sum <<<"$work" | cut -c1-64)/; s/servers = .*/servers = \"$web:8080\"/" |
		put lb$i /var/lib/cloud/seed/nocloud/user-data
	boot lb$i 198.18.7.$i
done
for name in lb1 lb2; do on $name cloud-init status --wait --long; done
await on lb1 skein status
await serves

for i in 1 2; do cut_power lb$i; done
for i in 1 2; do boot lb$i 198.18.7.$i; done
await on lb1 skein status
await serves
