import { quiet, type Scenario } from '../cases/case.ts'
import { resolves, RUN, untilLines, untilRunning } from './steps.ts'

export const NETWORK_CASES: readonly Scenario[] = [
  {
    name: 'tasks find each other by the names of services and tasks',
    steps: [
      quiet('network create -d overlay ~net'),
      `service create -d --name ~db --network name=~net,alias=store --endpoint-mode dnsrr --replicas 2 ${RUN}`,
      untilRunning('~db', 2),
      `service create -d --name ~app --network ~net --constraint node.hostname==h3 ${RUN}`,
      ...['~db', 'store', 'tasks.~db', '~app', 'tasks.~app'].map(name => resolves(3, '~app.1', name)),
      { on: 3, line: 'exec @~app.1 cat /etc/resolv.conf', only: /^(?:nameserver|options).*/ },
      { on: 3, line: "exec @~app.1 sh -c 'cat /sys/class/net/eth0/mtu; ip route | grep -c default'" },
    ],
  },
  {
    name: 'containers on two hosts share an attachable network with tasks',
    steps: [
      'network create -d overlay --attachable ~net',
      `service create -d --name ~web --network ~net --endpoint-mode dnsrr ${RUN}`,
      untilRunning('~web', 1),
      { ...quiet(`run -d --name ~one --network ~net --network-alias first ${RUN}`), on: 2 },
      { ...quiet(`run -d --name ~two --network ~net ${RUN}`), on: 3 },
      ...['~one', 'first', '~web'].map(name => ({
        on: 3,
        line: `exec ~two sh -c 'ping -c 1 -w 9 ${name} | grep -c "bytes from"'`,
      })),
      { on: 2, line: "network inspect --format '{{.Name}} {{.Scope}} {{.Attachable}} {{len .Id}}' ~net" },
      'network rm ~net',
      { ...quiet('rm -f ~one'), on: 2 },
      { ...quiet('rm -f ~two'), on: 3 },
    ],
  },
  {
    name: 'a network shows its services, and is on a worker while a task there needs it',
    steps: [
      quiet('network create -d overlay --subnet 10.77.1.0/24 --gateway 10.77.1.1 --label a=b ~net'),
      { on: 3, line: "network ls -f name=~net --format '{{.Name}} {{.Driver}} {{.Scope}}'" },
      `service create -d --name ~web --network ~net --constraint node.hostname==h3 ${RUN}`,
      untilRunning('~web', 1),
      { on: 3, line: "network ls -f name=~net --format '{{.Name}} {{.Driver}} {{.Scope}}'" },
      {
        on: 3,
        line:
          "network inspect -v --format '{{range $name, $s := .Services}}{{$name}} {{$s.VIP}} {{len " +
          '$s.Tasks}} {{end}}' +
          "{{json .Labels}}' ~net",
      },
      "service inspect --format '{{len .Endpoint.VirtualIPs}} {{(index .Endpoint.VirtualIPs 0).Addr}}' ~web",
      { on: 3, line: 'exec @~web.1 nslookup -type=a ~web', only: /^Name:.*|^Address: .*/ },
      'network rm ~net',
      quiet('service rm ~web'),
      { on: 3, line: 'network ls -q -f name=~net', until: /^$/ },
      { line: 'network rm ~net', until: /./ },
    ],
  },
  {
    name: 'a service joins and leaves networks by an update',
    steps: [
      quiet('network create -d overlay ~one'),
      quiet('network create -d overlay ~two'),
      `service create -d --name ~web --network ~one --constraint node.hostname==h2 --update-monitor 1s ${RUN}`,
      untilRunning('~web', 1),
      'service update -q --network-add name=~two,alias=other ~web',
      { on: 2, line: "exec @~web.1 sh -c 'ls /sys/class/net | grep -c eth'" },
      'service update -q --network-rm ~one ~web',
      { on: 2, line: "exec @~web.1 sh -c 'ls /sys/class/net | grep -c eth'" },
      resolves(2, '~web.1', 'other'),
      'service update -d --network-rm ~nosuch ~web',
      'service update -d --network-add ~nosuch ~web',
    ],
  },
  {
    name: 'a service uses the network of its hosts',
    steps: [
      `service create -d --name ~host --network host --constraint node.hostname==h2 ${RUN}`,
      untilRunning('~host', 1),
      { on: 2, line: "exec @~host.1 sh -c 'hostname; ip -4 -o addr show eth0'", only: /h2|10\.99\.0\.2\/24/ },
      "service inspect --format '{{len .Endpoint.VirtualIPs}}' ~host",
      `service create -d --name ~none --network none --constraint node.hostname==h2 ${RUN}`,
    ],
  },
  {
    name: 'published ports are listed, and one port has one service',
    steps: [
      `service create -d --name ~web -p 18021:80 -p published=18022,target=81,protocol=udp ${RUN}`,
      `service create -d --name ~range -p 18030-18032:90-92 ${RUN}`,
      `service create -d --name ~any -p 80 --replicas 1 ${RUN}`,
      `service create -d --name ~twin -p 18021:99 ${RUN}`,
      `service create -d --name ~same -p 18040:80 -p 18040:81 ${RUN}`,
      `service create -d --name ~rr --endpoint-mode dnsrr -p 18041:80 ${RUN}`,
      untilRunning('~web', 1),
      { line: "service ls -f name=~ --format '{{.Name}} {{.Ports}}'", sorted: true },
      "service inspect --format '{{json .Endpoint.Ports}} {{len .Endpoint.VirtualIPs}}' ~web",
      'service update -d --publish-rm 80 --publish-add 18023:80 ~web',
      { line: "service ls -f name=~web --format '{{.Ports}}'", until: /18023/ },
      'service update -d --publish-rm 9999 ~web',
    ],
  },
  {
    name: 'a port of a host is on that host alone',
    steps: [
      'service create -d --name ~web --constraint node.hostname==h2 --publish mode=host,published=18050,target=80 ' +
        "busybox sh -c 'mkdir -p /www; echo hello >/www/index.html; exec httpd -f -p 80 -h /www'",
      untilLines("service ps --format '{{.Node}} {{.CurrentState}} {{.Ports}}' ~web", /h2 Running <ago> \S+/, 1),
      { on: 2, line: 'run --rm --network host busybox wget -q -O - http://10.99.0.2:18050/', until: /hello/ },
      { on: 3, line: 'run --rm --network host busybox wget -q -O - http://10.99.0.3:18050/' },
      { on: 2, line: "ps -f name=~web --format '{{.Ports}}'" },
      "inspect --type task --format '{{json .Status.PortStatus.Ports}}' %~web.1",
    ],
  },
  {
    name: 'an internal network has no way out',
    steps: [
      'network create -d overlay --internal ~net',
      `service create -d --name ~web --network ~net --constraint node.hostname==h2 ${RUN}`,
      { on: 2, line: "exec @~web.1 sh -c 'ip route | grep -c default'" },
      "network inspect --format '{{.Internal}}' ~net",
    ],
  },
]
