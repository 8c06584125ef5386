# A small web stack with real programs. A migration runs first. Then redis-server
# and a web server start, each once its dependency is healthy, followed by a load
# generator. Finally, the logs are saved.
#
#   dewar run examples/webstack.yaml
#
# Requires perl, and uses redis-server if it is installed (apt-get install redis-server).
# Everything listens on 127.0.0.1 only, on free ports or on the ones you choose:
# --port http=8080 --port redis=6379.
#
# The servers are ephemeral so that the demo exits by itself: the task finishes
# when its last non-ephemeral process, visit, has finished. To keep the stack
# running, delete the visit process and the "ephemeral: true" lines.
name: webstack
processes:
  # Must succeed before anything else starts.
  - name: migrate
    cmdline: |
      for item in flask stopper cup; do
        echo "$item" >>stock
        echo "migration $((++n)) done: $item"
      done

  - name: redis
    restart: always
    ephemeral: true
    after: [{process: migrate}]
    check: {interval: 1s, tcp: {port: redis}}
    cmdline: |
      if command -v redis-server >/dev/null; then
        exec redis-server --bind 127.0.0.1 --port {{ports.redis}} --save ''
      fi
      echo "redis-server is not installed (apt-get install redis-server): a stand-in counts instead" >&2
      exec perl -MIO::Socket::INET -e '
        my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1", LocalPort => {{ports.redis}}, Listen => 20, ReuseAddr => 1) or die "$@\n";
        while (my $client = $server->accept) {
          while (<$client>) { print $client ":", ++$hits, "\r\n" if /^INCR/ }
        }
      '

  # Starts when redis is healthy.
  - name: web
    restart: always
    ephemeral: true
    after: [{process: redis, when: healthy}]
    check: {interval: 1s, tcp: {port: http}}
    argv:
      - perl
      - -MIO::Socket::INET
      - -e
      - |
        my $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1", LocalPort => {{ports.http}}, Listen => 20, ReuseAddr => 1) or die "$@\n";
        $SIG{PIPE} = "IGNORE"; # a client that has gone
        $| = 1;
        print "listening on http://127.0.0.1:{{ports.http}}/\n";
        while (my $client = $server->accept) {
          while (<$client>) { last if /^\r?$/ } # the request
          my $redis = IO::Socket::INET->new("127.0.0.1:{{ports.redis}}") or die "redis: $@\n";
          print $redis "INCR hits\r\n";
          my ($hits) = <$redis> =~ /(\d+)/;
          open(my $stock, "<", "stock") or die "stock: $!\n";
          chomp(my @items = <$stock>);
          print $client "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\nsells ", join(", ", @items), " and has counted $hits hits\n";
        }

  # A load generator, needed only while the other processes run.
  - name: load
    ephemeral: true
    after: [{process: web, when: healthy}]
    logger: {mode: rotate, rotate: {log_size: 1MB, backups: 1}}
    cmdline: |
      while sleep 0.02; do
        (exec 3<>/dev/tcp/127.0.0.1/{{ports.http}} && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && tail -n 1 <&3)
      done

  # An external client: it waits until the shop responds, polls until twenty hits
  # are counted, and exits.
  - name: visit
    max_runtime: 1m
    cmdline: |
      until [[ $shop =~ counted\ ([0-9]+) && ${BASH_REMATCH[1]} -ge 20 ]]; do
        sleep 0.1
        shop=$(exec 3<>/dev/tcp/127.0.0.1/{{ports.http}} && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && tail -n 1 <&3)
      done 2>/dev/null
      echo "http://127.0.0.1:{{ports.http}}/ $shop"

  # Runs after all other processes have stopped, whatever the result.
  - name: save-logs
    final: true
    cmdline: tar --exclude=.logs/save-logs -czf logs.tar.gz .logs && tar -tzf logs.tar.gz | grep -c '/std' | sed 's/$/ log files saved in logs.tar.gz/'
