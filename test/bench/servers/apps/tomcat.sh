# Tomcat with Debian's settings and connector. Every path but the check's gets the one page, as
# the text of a 404, because a servlet would need a compiler.
mkdir -p conf www/WEB-INF temp
cp /etc/tomcat10/web.xml /etc/tomcat10/catalina.properties conf
cp www/page www/healthz
echo '<web-app><error-page><error-code>404</error-code><location>/page</location></error-page></web-app>' >www/WEB-INF/web.xml
cat >conf/server.xml <<END
<Server port="-1">
  <Service name="Catalina">
    <Connector port="80" connectionTimeout="20000"/>
    <Engine name="Catalina" defaultHost="web">
      <Host name="web">
        <Context path="" docBase="$PWD/www"><JarScanner scanClassPath="false"/></Context>
        <Valve className="org.apache.catalina.valves.AccessLogValve" directory="." prefix="requests.log"
          rotatable="false" buffered="false" pattern="%U"/>
      </Host>
    </Engine>
  </Service>
</Server>
END
CATALINA_BASE=$PWD JAVA_OPTS=-XX:TieredStopAtLevel=1 exec /usr/share/tomcat10/bin/catalina.sh run
