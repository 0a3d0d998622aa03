# PostgreSQL with the settings of initdb. It listens on port 80 like the other applications.
PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
as="setpriv --reuid postgres --regid postgres --clear-groups --pdeathsig keep"
if [ ! -d data ]; then
	install -d -o postgres data
	$as initdb --no-sync data
	echo "host all all 198.18.0.0/15 trust" >>data/pg_hba.conf
fi
exec $as postgres -D data -h 0.0.0.0 -p 80 -k "" -c cluster_name="$NAME"
