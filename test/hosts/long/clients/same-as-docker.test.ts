/**
 * `alias docker=shoal`: command lines that people type, given to `shoal` and to the stock CLI on one host. Both print
 * the same and leave with the same status.
 */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { splitWords } from '../../../../src/base/text/split-words.ts'
import { runLine } from '../../../support/command-line.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'

/** Scripts, run in order; `cli` stands for either program, and NAME for a name of its own. */
const CONTAINER_LINES = `
cli run --rm busybox sh -c 'echo out; echo err >&2; exit 7'
cli run --rm busybox nope
cli run --rm busybox /etc
cli run --rm --network nothere busybox
cli run --rm -a stderr busybox sh -c 'echo out; echo err >&2'
cli run --rm --entrypoint echo busybox a b
cli run --rm --read-only busybox touch /x
cli run --rm -h me --add-host db:10.0.0.7 busybox sh -c 'hostname; grep db /etc/hosts'
cli run --rm -v ./test/hosts/long/clients:/here:ro busybox ls /here/same-as-docker.test.ts
cli run --rm --tmpfs /t:size=1m --ulimit nofile=99:99 busybox sh -c 'mount | grep -c " /t "; ulimit -n'
echo text | cli run -i --rm busybox cat
DOCKER_CONFIG=$PASSWORDS; cli run --rm --use-api-socket busybox sh -c 'ls /var/run/*.sock; cat $DOCKER_CONFIG/*.json'
cli run -d --name NAME -l a=b -p 80 busybox sh -c 'trap "exit 3" TERM; echo one; while :; do sleep 1; done'
cli ps -a --filter name=NAME --format '{{.Names}} {{.Image}} {{.Command}} {{.State}} {{.Labels}} {{.Label "a"}}'
cli ps --filter name=NAME --format 'table {{.Names}}\\t{{.Image}}\\t{{.Label "a"}}'
cli ps -s --filter name=NAME --format '{{.Size}} {{.Mounts}} {{.LocalVolumes}} {{.Networks}}'
cli ps -q --filter name=NAME
cli exec -u 1000 -w /tmp -e A=b NAME sh -c 'id -u; pwd; echo $A; exit 4'
cli exec NAME nope
cli exec -d NAME touch /made
cli exec nothere true
echo text | cli exec -i NAME cat
cli logs -n 1 NAME
cli logs --since 2100-01-01 NAME
cli logs --until 10m NAME
cli top NAME -o pid,args | head -1
cli port NAME | sed 's/:[0-9]*$//'
cli port NAME 99
cli cp ./package.json NAME:/tmp/copied
cli cp NAME:/tmp/copied - | tar t
cli diff NAME
cli inspect -f '{{.Name}} {{.State.Status}} {{json .Config.Labels}}' NAME
cli inspect -f '{{.Name}}' NAME nothere
cli inspect --type image NAME
cli inspect -f '{{.Name}}' bridge
cli container inspect nothere
cli pause NAME
cli unpause NAME
cli unpause NAME
cli update -m 64m --memory-swap 64m NAME
cli update --restart sometimes NAME
cli rename NAME NAME-x
cli rename NAME-x NAME
cli stats --no-stream --format '{{.Name}} {{.PIDs}} {{.MemUsage}}' NAME | cut -d' ' -f1,5-
cli stop -t 5 NAME nothere
cli wait NAME
cli start NAME
cli restart -t 5 nothere NAME
cli kill -s TERM NAME
cli wait NAME
cli kill NAME
cli commit -m hello -a me -c 'CMD ["true"]' NAME made:NAME
cli inspect -f '{{.Comment}} {{.Author}} {{.Config.Cmd}}' made:NAME
cli export NAME | tar t | grep made
cli rm nothere NAME
cli rm -f nothere
cli create --name NAME -i busybox cat
echo text | cli start -ai NAME
cli create --name NAME busybox true
cli rm /NAME
cli run -d --rm busybox nope
cli container prune -f --filter label=nothere
`
  .trim()
  .split('\n')

/** Names that begin with `~` are each CLI's own. Later lines build on earlier ones. */
const OTHER_LINES = `
images busybox
images -q --no-trunc busybox
images --format '{{.Repository}}:{{.Tag}} {{.Size}}' busybox
image inspect busybox --format '{{.Os}} {{.Architecture}} {{json .RepoTags}}'
image inspect nobody
tag busybox ~image:1
images ~image --format '{{.Repository}} {{.Tag}}'
rmi ~image:1
history busybox --format '{{.Size}} {{.CreatedBy}}'
network create --label a=b ~net
network ls --filter name=~net --format '{{.Name}} {{.Driver}} {{.Scope}}'
network inspect ~net --format '{{.Name}} {{.Driver}} {{json .Labels}} {{.Internal}}'
network rm ~net nobody
volume create --label a=b ~volume
volume ls --filter name=~volume
volume inspect ~volume --format '{{.Name}} {{.Driver}} {{json .Labels}}'
volume rm ~volume
volume rm nobody
version --format '{{.Server.Version}} {{.Server.Os}}'
info --format '{{.Name}} {{.Swarm.LocalNodeState}} {{.Swarm.Managers}}'
system df --format '{{.Type}}'
swarm join-token -q worker
swarm join-token manager
swarm join-token nobody
swarm unlock-key
swarm ca
node ls
node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}} {{.Self}} {{.TLSStatus}}'
node ls --filter role=worker -q
node inspect self --pretty
node inspect self --format '{{.Spec.Role}} {{.Description.Hostname}}'
node inspect nobody
node update --label-add com.example.zone=a --label-add x=1 self-node
node update --label-rm nobody self-node
node inspect self --format '{{json .Spec.Labels}}'
node promote self-node
service create -d --name ~web --replicas 2 --label a.b=c -e A=1 -e NOBODY --stop-grace-period 0s busybox sleep 1000
service create --name ~web busybox
service ls --filter name=~web --format '{{.Name}} {{.Mode}} {{.Image}} {{.Ports}}'
service inspect ~web --format '{{json .Spec}}'
service inspect --pretty ~web
service inspect nobody
service ps ~web --format '{{.Name}} {{.Image}} {{.Node}} {{.DesiredState}}'
service ps nobody
service update -d --env-add B=2 --env-rm A --label-rm a.b --limit-memory 64m --restart-condition none ~web
service inspect ~web --format '{{json .Spec.TaskTemplate}}'
service scale -d ~web=1
service scale -d nobody=1
service rollback -d ~web
service inspect ~web --format '{{json .Spec.Mode}}'
service rm ~web nobody
service create -d --name ~global --mode global --constraint node.role==worker busybox
service ls --filter name=~global --format '{{.Name}} {{.Mode}} {{.Replicas}}'
service rm ~global
service create -d --name ~job --mode replicated-job --replicas 2 busybox true
service inspect ~job --format '{{json .Spec.Mode}}'
service rm ~job
secret ls --format '{{.Name}}'
secret inspect nobody
secret rm nobody
config ls
config rm nobody
stack ls
stack ps nobody
context ls --format '{{.Name}} {{.Current}}'
context show
context inspect nobody
search
ps --nosuchflag
nosuchcommand
`
  .trim()
  .split('\n')

type Outcome = readonly [status: number, stdout: string]
const outcomes: Partial<Record<'docker' | 'shoal', readonly Outcome[]>> = {}
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalsame', 1)
  const passwords = join(lab.folder, 'passwords')
  mkdirSync(passwords)
  writeFileSync(join(passwords, 'config.json'), '{"auths":{"reg.example.com":{"auth":"YTpi"}}}')
  const all = async (program: string, name: string): Promise<readonly Outcome[]> => {
    const found: Outcome[] = []
    for (const line of CONTAINER_LINES) {
      const script = `cli() { ${program} "$@"; }; ${line.replaceAll('NAME', name).replace('$PASSWORDS', passwords)}`
      const { status, stdout } = await lab.dockerWith({ program: 'bash', input: '' }, 1, '-c', script)
      found.push([status, stdout.replaceAll(name, 'NAME').replace(/\b([0-9a-f]{64}|[0-9a-f]{12})\b/g, 'ID')])
    }
    return found
  }
  const [docker, shoal] = await Promise.all([all('docker', 'by-stock'), all('deploy/bin/shoal', 'by-shoal')])
  Object.assign(outcomes, { docker, shoal })
  await lab.form(1, 1)
})
after(async () => dispose(lab))

for (const [at, line] of CONTAINER_LINES.entries())
  test(line.replace(/\bcli\b/, 'shoal'), () => {
    assert.deepEqual(outcomes.shoal?.[at], outcomes.docker?.[at])
  })

/**
 * Without ids, times and the blanks after them, which differ from call to call, and without the program's name and the
 * forecast that only `shoal` adds to a node.
 */
function normalised(text: string, prefix: string): string {
  return withSortedKeys(text)
    .replace(/^If this node is lost:[^]*/m, '')
    .replaceAll(prefix, '~')
    .replace(/\b(docker|shoal)\b/gi, 'CLI')
    .replace(/\b(sha256:)?[0-9a-f]{64}\b|\b[0-9a-z]{25}\b|\b[0-9a-f]{12}\b/g, 'ID')
    .replace(/\b(Less than a second|About an? (minute|hour)|\d+ (second|minute)s?)( ago)?\b/g, 'TIME')
    .replace(/ +/g, ' ')
    .replace(/ +$/gm, '')
}

/** Of a whole JSON object: Go writes fields as they are declared, and docker adds variables in any order. */
function withSortedKeys(text: string): string {
  if (!text.startsWith('{"')) return text
  const sorted = (value: unknown): unknown =>
    typeof value !== 'object' || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(
          Object.entries(value)
            .sort(([one], [other]) => (one < other ? -1 : 1))
            .map(([name, item]) => [name, name === 'Env' ? (item as readonly string[]).toSorted() : sorted(item)]),
        )
  return `${JSON.stringify(sorted(JSON.parse(text)))}\n`
}

test('shoal prints what docker prints of images, networks, volumes, nodes and services', async t => {
  const different: string[] = []
  for (const line of OTHER_LINES) {
    const wordsOf = (prefix: string): readonly string[] =>
      splitWords(line.replace('self-node', 'h1')).map(word => word.replaceAll('~', prefix))
    const docker = lab.docker(1, ...wordsOf('one-'))
    // Both change the same node, and of two updates at once the second is refused.
    if (line.includes('self-node')) await docker
    const [theirs, ours] = await Promise.all([
      docker,
      runLine(wordsOf('two-'), { socketPath: lab.socket(1), environment: { DOCKER_CONFIG: lab.folder } }),
    ])
    const [right, found] = [normalised(theirs.stdout, 'one-'), normalised(ours.stdout, 'two-')]
    // Wrong usage is 125 with us, and often 1 with them.
    const isSameEnd = (theirs.status === 0) === (ours.status === 0)
    if (right !== found || !isSameEnd)
      different.push(
        [
          line,
          `docker (${theirs.status}): ${right}${theirs.stderr}`,
          `shoal (${ours.status}): ${found}${ours.stderr}`,
        ].join('\n'),
      )
  }
  t.diagnostic(`${OTHER_LINES.length - different.length} of ${OTHER_LINES.length} lines`)
  assert.deepEqual(different, [])
})
