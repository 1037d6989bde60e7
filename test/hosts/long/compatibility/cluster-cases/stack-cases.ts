import { quiet, type Scenario } from '../cases/case.ts'
import { resolves, untilLines, untilRunning } from './steps.ts'

const COMMAND = `command: ["sh", "-c", "trap 'exit 0' TERM; sleep 9999 & wait"]`

function stack(services: string, rest = ''): string {
  return `version: "3.8"\nservices:\n${services}${rest}`
}

export const STACK_CASES: readonly Scenario[] = [
  {
    name: 'a stack deployed again changes what its file changes, and --prune removes services',
    files: {
      'one.yaml': stack(
        `  web: { image: busybox, ${COMMAND}, environment: { V: "1" } }\n  db: { image: busybox, ${COMMAND} }\n`,
      ),
      'two.yaml': stack(`  web: { image: busybox, ${COMMAND}, environment: { V: "2" } }\n`),
    },
    steps: [
      { line: 'stack deploy -c ~dir/one.yaml ~st', sorted: true },
      untilRunning('~st_web', 1),
      untilRunning('~st_db', 1),
      { line: 'stack deploy -c ~dir/one.yaml ~st', sorted: true },
      untilLines("service ps --format '{{.Name}} {{.DesiredState}}' ~st_web", /\S+ Running/, 1),
      { line: 'stack deploy -c ~dir/two.yaml ~st', sorted: true },
      untilLines("service ps --format '{{.Name}} {{.DesiredState}}' ~st_web", /\S+ (?:Running|Shutdown)/, 2),
      { line: "stack services --format '{{.Name}} {{.Mode}} {{.Image}}' ~st", sorted: true },
      { line: 'stack deploy --prune -c ~dir/two.yaml ~st', sorted: true },
      { line: "stack services --format '{{.Name}}' ~st" },
      { line: "stack ls --format '{{.Name}} {{.Services}}'", only: /^~st .*/ },
      { line: 'stack rm ~st', sorted: true },
      'stack services ~st',
    ],
  },
  {
    name: 'a stack brings its networks, secrets, configs and volumes',
    files: {
      'stack.yaml': stack(
        `  web:
    image: busybox
    ${COMMAND}
    networks: { front: { aliases: [www] } }
    secrets: [key]
    configs: [{ source: conf, target: /conf }]
    volumes: ["data:/data", "/tmp:/host:ro"]
    deploy:
      endpoint_mode: dnsrr
      labels: { l: "1" }
      placement: { constraints: ["node.hostname == h2"] }
      restart_policy: { condition: on-failure }
      resources: { limits: { memory: 64M } }
`,
        `networks: { front: { driver: overlay } }
volumes: { data: {} }
secrets: { key: { file: ./key } }
configs: { conf: { file: ./conf } }
`,
      ),
      key: 'hush',
      conf: 'hello',
    },
    steps: [
      { line: 'stack deploy -c ~dir/stack.yaml ~st', sorted: true },
      { on: 2, line: "exec @~st_web.1 sh -c 'cat /run/secrets/key /conf; ls -d /data /host'" },
      resolves(2, '~st_web.1', 'web'),
      resolves(2, '~st_web.1', 'www'),
      "service inspect --format '{{json .Spec}}' ~st_web",
      "stack ps --format '{{.Name}} {{.Node}} {{.DesiredState}}' ~st",
      { line: 'stack rm ~st', sorted: true },
      { on: 2, line: "volume ls --format '{{.Name}}' -f name=~st" },
      { line: 'network ls -q -f name=~st', until: /^$/ },
    ],
  },
  {
    name: 'a stack that cannot be is refused with the reason',
    files: {
      'image.yaml': stack('  web: { command: ls }\n'),
      'key.yaml': stack('  web: { image: busybox, nosuch: 1 }\n'),
      'external.yaml': stack(
        '  web: { image: busybox, networks: [n] }\n',
        'networks: { n: { external: true, name: ~no } }\n',
      ),
      'secret.yaml': stack('  web: { image: busybox, secrets: [s] }\n'),
      'empty.yaml': '',
    },
    steps: [
      ...['image', 'key', 'external', 'secret', 'empty', 'nosuch'].map(
        name => `stack deploy -c ` + `~dir/${name}.yaml ~st`,
      ),
      quiet('stack ls'),
    ],
  },
]
