/** Known differences between Shoal and dockerd 28 on one host; those of clusters are in cluster-cases. */
import type { Difference, Rewording } from './case.ts'

const CLEARER = 'refused likewise, in words that name what is wrong'
const AT_CREATE = 'refused at the create already, where dockerd fails at the start'
const LINK_SIZES = 'sizes of images count the contents of files; dockerd adds the lengths of symbolic links'

/** Where Shoal's answers to the swarm cases differ. */
export const SWARM_DIFFERENCES: readonly Difference[] = [
  ...['volume inspect nosuch', 'volume rm nosuch'].map(line => ({ line, reason: 'said as outside a swarm' })),
  {
    line: 'run --rm --network nosuch busybox true',
    reason: 'said as outside a swarm: a network that is nowhere was not attached to either',
  },
  {
    line: 'service create -d --name tmpl --hostname {{.Bad}} busybox',
    reason: 'refused likewise, in words that name the template instead of the type of its context in Go',
  },
]

/** The classic builder. */
const BUILDS: readonly Difference[] = [
  {
    line: "history --no-trunc --format '{{.CreatedBy}}|{{.Size}}' ~b",
    scenario: 'files are copied where Docker copies them',
    reason: LINK_SIZES,
    ours: /ln -s \/etc \/link\|0B/,
  },
  {
    line: 'build --no-cache --force-rm --network none -f ~dir/D13 ~dir',
    scenario: 'mistakes that a step finds',
    reason: CLEARER,
    ours: /failed to process "\$\{b": syntax error: missing '\}'/,
  },
]

const CONTAINERS: readonly Difference[] = [
  { line: 'create --tmpfs /x:bogus --name ~t busybox', reason: AT_CREATE, ours: /invalid tmpfs option/ },
  { line: 'run --rm --tmpfs /t:bogus busybox true', reason: AT_CREATE, ours: /invalid tmpfs option/ },
  {
    line: 'create --log-driver bogus busybox',
    reason: 'there are no logging plugins, so the error lists the drivers',
    ours: /no log driver named 'bogus' is registered/,
  },
  {
    line: 'create --log-driver syslog --log-opt syslog-address=x busybox',
    reason: CLEARER,
    ours: /syslog-address should be in form proto:\/\/address/,
  },
  {
    line: 'attach ~c',
    scenario: 'attach',
    reason: 'a client that ends its input still gets the output; dockerd often cuts it off',
    ours: /got first\nand second/,
    sometimes: true,
  },
  { line: 'cp ~c:/etc/passwd/ ~dir/x', reason: CLEARER, ours: /leads through a file: not a directory/ },
  { line: 'cp - ~c:/tmp', reason: CLEARER, ours: /error processing tar file: unexpected EOF/ },
  {
    line: 'cp ~dir/in ~c:/tmp/file',
    reason: 'the same words; the client may complain besides that it could not go on sending',
    ours: /cannot copy directory/,
    sometimes: true,
  },
  {
    line: "run --rm --init busybox sh -c 'ps -o pid,comm | head -3'",
    reason: 'our init takes no process ids for itself',
    ours: /^ *2 sh/m,
  },
  ...[
    '--device-read-bps /dev/null:1mb',
    '--device-write-bps /dev/null:1mb',
    '--device-read-iops /dev/null:9',
    '--device-write-iops /dev/null:9',
    '--cpu-rt-period 1000000 --cpu-rt-runtime 950000',
  ].map(flags => ({
    line: `run --rm ${flags} busybox true`,
    reason: "the kernel's refusal in crun's words, not runc's",
    ours: /OCI runtime create failed/,
  })),
  {
    line:
      "run --rm busybox sh -c 'cat /proc/kcore /proc/timer_list | wc -c; ls /sys/firmware; touch " +
      "/proc/sys/kernel/domainname; ls /dev'",
    reason: 'crun makes the customary link /dev/core also where the kernel has no /proc/kcore',
    ours: /core/,
    sometimes: true,
  },
  {
    line: 'update --memory-swap 1m ~c',
    reason: "the kernel's refusal without runc's words",
    ours: /memory\.memsw\.limit_in_bytes/,
  },
  {
    line: 'run --rm -v ~v:/etc busybox ls /etc',
    reason:
      'the link /etc/mtab, which dockerd makes in a layer of its own, is not of the image and so not of the volume',
    ours: /hosts\npasswd/,
  },
]

const IMAGES: readonly Difference[] = [
  ...[
    "history --human=false --format '{{.Size}}' ~i",
    "image inspect --format '{{.Size}}' ~i:v1",
    "inspect -s --type container --format '{{.SizeRootFs}}' ~c",
  ].map(line => ({ line, reason: LINK_SIZES, ours: /^\d{6,}$/m })),
  ...['import - ~j', 'load'].map(line => ({ line, reason: CLEARER, ours: /archive cannot be read/ })),
  {
    line: 'search localhost:5999/box',
    reason: 'the index is asked at once, without a ping first',
    ours: /connection refused/,
  },
  { line: 'POST /auth', reason: 'a wrong password is answered 401 rather than 500', ours: /401 Unauthorized/ },
]

const NETWORKS: readonly Difference[] = [
  {
    line: 'start ~c',
    scenario: 'a network in use is kept',
    reason:
      'a container stays on the network of that name, also when it is another one by now; dockerd looks for the id',
    ours: /network ~n not found/,
  },
  {
    line: 'run --rm --dns-search . busybox cat /etc/resolv.conf',
    reason: "the embedded resolver reaches name servers on the host's loopback; dockerd names Google's instead",
    ours: /^nameserver 127\.0\.0\.11$/m,
  },
  {
    line: 'network create -d macvlan --subnet 10.236.0.0/24 -o parent=eth0 ~second',
    reason: 'a parent has one macvlan network, as up to dockerd 26',
    ours: /is already using parent interface eth0/,
  },
  {
    line: 'network create --opt com.docker.network.bridge.name=way-too-long-a-name-for-an-interface ~n',
    reason: CLEARER,
    ours: /failed to check bridge interface existence: numerical result out of range/,
  },
  {
    line: 'network create --scope bogus ~scoped',
    reason: 'only the scope "local" makes a local network; dockerd ignores one that it does not know',
    ours: /not a swarm manager/,
  },
]

const API: readonly Difference[] = [
  { line: 'POST /containers/create', reason: CLEARER, ours: /invalid JSON|invalid reference format/ },
  ...[
    'GET /containers/json?filters=bogus',
    'POST /volumes/prune?filters=bogus',
    'POST /networks/prune?filters=bogus',
  ].map(line => ({ line, reason: CLEARER, ours: /invalid filter: invalid JSON/ })),
  ...['GET /containers/json?limit=bogus', 'POST /containers/~no/stop?t=bogus', 'GET /events?since=bogus'].map(line => ({
    line,
    reason: 'what the client got wrong is answered 400 rather than 500, with words that name the parameter',
    ours: /invalid value/,
  })),
]

/** Where Shoal's answer to a step of a scenario differs. */
export const DIFFERENCES: readonly Difference[] = [...BUILDS, ...CONTAINERS, ...IMAGES, ...NETWORKS, ...API]

/** Differences of wording that many steps show. dockerd's answer is reworded, and all the rest must then be equal. */
export const REWORDED: readonly Rewording[] = [
  {
    reason: 'errors of the runtime have the "unknown" of containerd 1, which Docker\'s own packages of 28 have',
    theirs: /(OCI runtime (?:create|exec) failed: .*?)(: Are you trying to mount.*|")?$/m,
    ours: '$1: unknown$2',
  },
  { reason: 'the default runtime is crun', theirs: /"Runtime":"runc"/, ours: '"Runtime":"crun"' },
  {
    reason: 'resolv.conf has no comments about how it was made',
    theirs: /^# Generated by Docker Engine\.\n(?:#.*\n)+\n|\n\n# Based on host file:.*(?:\n#.*)*/,
    ours: '',
  },
  {
    reason: 'an error names its cause without the step that met it',
    theirs: new RegExp(
      [
        'failed to create task for container: (?=failed to initialize logging driver)',
        'failed to set up container networking: (?!driver failed)',
        'joining network namespace of container: (?=No such container)',
        'cannot stop container: \\S+ (?=invalid signal)',
        '(?:invalid config for network \\S+ )?invalid endpoint settings:\\n',
      ].join('|'),
    ),
    ours: '',
  },
  {
    reason: "only the first fault of an endpoint's settings is named",
    theirs: /daemon: \* (.*)(?:\n\* .*)+/,
    ours: 'daemon: $1',
  },
  {
    reason: 'an address outside the subnets is refused in the words of the allocator',
    theirs: /no configured subnet or ip-range contain the IP address (\S+)/,
    ours: "Invalid address $1: It does not belong to any of this network's subnets",
  },
  {
    reason: "Debian builds dockerd with an older library for ports than Docker's",
    theirs: /: Empty string specified for ports\./,
    ours: ': empty string specified for ports',
  },
  {
    reason: "Debian builds dockerd with an older library for ports than Docker's",
    theirs: /: Invalid range specified for the Port/,
    ours: ': invalid range specified for port',
  },
  { reason: "Go's reason is left out", theirs: /(invalid filter 'stars=x'): strconv.*/, ours: '$1' },
]

/** Fields of dockerd's answers that Shoal's lack. */
export const ABSENT_FIELDS: readonly RegExp[] = [
  // There is no containerd, and the runtimes are others.
  /^\.Containerd\./,
  /^\.Runtimes\./,
  // Paths inside of the driver: of an image that nothing is mounted of yet.
  /^\.GraphDriver\.Data\.(MergedDir|WorkDir)/,
]
