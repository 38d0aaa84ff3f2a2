# shellcheck shell=sh disable=SC2154,SC2016 # scripts in other languages
# For all.sh: a right hand-in in PHP gets its marks, a broken one reads why, and a copy is found. The
# sandbox has the settings of languages, read-only, and none of the passwords beside them.

# Set up a machine with the word "needed" or "secret" in each file, and look at it from a sandbox.
settings_have_no_secrets() {
    java=etc/java-17-openjdk
    needed="etc/R/Renviron $java/security/java.security etc/mono/config etc/php/8.2/cli/conf.d/pdo.ini
        etc/php/8.2/mods-available/pdo.ini $java/jfr/default.jfc"
    secret="etc/php/8.2/apache2/php.ini etc/php/8.2/fpm/pool.d/www.conf etc/php/secrets.ini etc/shadow
        $java/management/jmxremote.password $java/net.properties $java/security/teacher.p12
        etc/mono/4.5/web.config etc/mono/certstore/key etc/R/Renviron.site etc/R/Rprofile.site
        etc/perl/Net/libnet.cfg etc/maven/settings.xml var/lib/php/sessions/one etc/php/7.4/cli/php.ini"
    for file in $needed $secret; do
        mkdir -p "machine/${file%/*}"
        echo secret >"machine/$file"
    done
    for file in $needed; do echo needed >"machine/$file"; done
    echo '<configuration><connectionStrings>secret</connectionStrings><system.net><mailSettings>secret</mailSettings>
        <webRequestModules>needed</webRequestModules></system.net></configuration>' >machine/etc/mono/4.5/machine.config
    chmod 0 machine/etc/php/7.4 # a folder that the teacher has closed
    PYTHONPATH=$top/tests/course python3 -B - <<'END' >out 2>&1 || fail 'the settings make no sandbox'
import re, subprocess, sandbox
print(re.sub("<.*?>", " ", sandbox.mono_config("machine" + sandbox.MONO_CONFIG)), flush=True)
subprocess.run(["bwrap", "--unshare-all", *sandbox.system(), *sandbox.settings("machine"), "sh", "-c",
                'for file in $(find /etc /var -type f 2>/dev/null); do { echo written >>$file; } 2>/dev/null; cat $file; done'],
               check=True)
END
    chmod 700 machine/etc/php/7.4
    [ "$(xargs <out)" = 'needed needed needed needed needed needed needed' ] || fail 'the sandbox has other settings'
}

marks_of_php() {
    mkdir -p php/right php/broken
    cp "$top"/tests/course/solutions/php/*.php php/right
    cat >php/right/run <<'END'
#!/bin/sh
PART=$1 DB=$1.sqlite exec php -S "127.0.0.1:$2" index.php
END
    cp php/right/run php/broken
    sed 's/\$payment/$paiement/g; s/$/ # mine/' php/right/payment.php >php/broken/paiement.php
    printf '%s\n' '<?php ini_set("display_errors", 1); new NoSuchClass();' >php/broken/index.php
    printf '%s\n' 'payment 3 20' 'kv 3 15' 'limit runs 1' >php.plan
    mark 0 php.plan php
    has php-marks/marks.csv '^right,20,15,' '^broken,0,0,'
    has php-marks/groups/broken.txt 'reply to payment.v1.Payment/GetBalance \{\} begins:' 'reply to kv.v1.Kv/Range' \
        '^    .*Fatal error.*NoSuchClass' 'log begins:' '^    .*Development Server'
    has php-marks/copies.txt '^100% +broken/paiement.php +right/payment.php' 'rpcrt. tests/course/solutions/php/kv.php'
}

if has_sandbox; then
    settings_have_no_secrets
    marks_of_php
    echo 'course: PHP has its marks'
else
    echo "course: skipped marking: $(cat out)"
fi
