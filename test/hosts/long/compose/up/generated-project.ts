/** Seeded Compose projects, and what a developer does with them. */
import { Dice } from '../../builds/generated-builds/dice.ts'

/**
 * The program of all services. It tells the service `journal` of each run, since containers and their logs come and
 * go. A server answers with its name, its code's version and a variable.
 */
const PROGRAM = `
say() {
  url="http://journal/cgi-bin/add?$1,$NAME,$(cat /app/version),$GREETING"
  until timeout 2 wget -q -O /dev/null "$url"; do sleep 0.2; done
}
if [ "$1" = job ]; then
  say begin
  sleep "$2"
  ! grep -qx "$NAME" /app/failing || exit 1
  say end
else
  say start
  mkdir -p /www
  echo "$NAME $(cat /app/version) $GREETING" >/www/index.html
  touch /tmp/serving
  httpd -f -p "$(ping -c 1 -W 1 "$2" | head -n 1 | tr '()' '  ' | awk '{ print $3 }'):80" -h /www
fi
`
const JOURNAL = `mkdir -p /www/cgi-bin
cat >/www/cgi-bin/add <<'END'
#!/bin/sh
echo "$$QUERY_STRING" >>/journal/lines
printf 'Content-Type: text/plain\\r\\n\\r\\n'
END
chmod +x /www/cgi-bin/add
touch /journal/lines
exec httpd -f -h /www`
const QUICK = {
  init: true,
  stop_grace_period: '1s',
  deploy: { update_config: { monitor: '1s' }, rollback_config: { monitor: '1s' } },
}
const COMPLETED = { condition: 'service_completed_successfully' }

export const STORAGES = ['named', 'folder', 'missing-folder', 'file', 'image', 'anonymous', 'host-path'] as const
export const STEPS = ['edit-code', 'edit-variable', 'nothing', 'crash', 'failing-job', 'down'] as const
export type Step = (typeof STEPS)[number]

/** What changes in a project's folder. */
export interface Edition {
  readonly version: number
  readonly greeting: number
  /** The job that fails. */
  readonly failing: string
}

export class GeneratedProject {
  readonly name: string
  readonly storage: (typeof STORAGES)[number]
  readonly steps: readonly Step[]
  readonly web: string
  /** In the order in which they run. */
  readonly jobs: readonly string[]
  readonly hasSeed: boolean
  readonly #choices: Readonly<Record<string, number>>

  constructor(seed: number) {
    const dice = new Dice(seed * 7919)
    this.name = `g${seed}`
    this.storage = STORAGES[seed % STORAGES.length] ?? 'named'
    this.steps = Array.from({ length: 3 }, () => dice.pick(STEPS))
    this.web = dice.pick(['web', 'laravel.test', `web-${'with-a-long-name-'.repeat(3)}1234567`])
    this.jobs = dice.pick([['migrate'], ['migrate', 'assets']])
    this.hasSeed = dice.pick([true, false])
    const keys = ['spelling', 'imageCheck', 'ownName', 'jobRestart', 'workerRestart']
    this.#choices = Object.fromEntries(keys.map(key => [key, dice.pick([0, 1, 2, 3, 4, 5])]))
  }

  get servers(): readonly string[] {
    return ['db', this.web, 'worker']
  }

  /** The files from before the first deployment. */
  get data(): Readonly<Record<string, string>> {
    return { folder: { 'data/rows': 'old\n' }, file: { 'app.db': 'old\n' } }[this.storage as string] ?? {}
  }

  /** @param hostPath a folder of the daemon's host that no other project has */
  files({ version, greeting, failing }: Edition, hostPath: string): Readonly<Record<string, string>> {
    const check = 'HEALTHCHECK --interval=1s --retries=2 --start-period=2s CMD test -e /tmp/serving\n'
    const base = `FROM busybox\nCOPY run version failing /app/\n`
    return {
      'compose.yaml': JSON.stringify(this.#compose(hostPath), undefined, 1),
      '.env': `GREETING=hello${greeting}\n`,
      'app/Dockerfile': `${base}${this.#chooses('imageCheck') ? check : ''}`,
      'app/Dockerfile.db': `${base}${this.storage === 'image' ? 'VOLUME /data\n' : ''}`,
      'app/run': PROGRAM,
      'app/version': `v${version}`,
      'app/failing': `${failing}\n`,
    }
  }

  #chooses(key: string): boolean {
    return (this.#choices[key] ?? 0) % 2 === 0
  }

  #compose(hostPath: string): object {
    const { name, web, jobs } = this
    const service = (key: string, command: string, more: object): [string, object] => [
      key,
      { ...QUICK, command: `sh /app/run ${command}`, environment: { NAME: key, GREETING: '${GREETING}' }, ...more },
    ]
    const [built, used] = [
      [{}, `${name}-migrate`],
      [{ image: `${name}-app` }, `${name}-app:latest`],
      [{ image: `${name}-app:latest` }, `docker.io/library/${name}-app`],
    ][(this.#choices['spelling'] ?? 0) % 3] as [object, string]
    const app = { image: used, pull_policy: 'never' }
    const mounts = {
      named: ['rows:/data'],
      folder: ['./data:/data'],
      'missing-folder': ['./data/db:/data'],
      file: ['./app.db:/data/rows'],
      image: [],
      anonymous: ['/data'],
      'host-path': [`${hostPath}:/data`],
    }[this.storage]
    const ownCheck = {
      test: `wget -q -O /dev/null http://${web}/`,
      interval: '1s',
      start_period: '30s',
      start_interval: '500ms',
    }
    const isOwn = this.#chooses('ownName')
    return {
      services: Object.fromEntries([
        [
          'journal',
          {
            ...QUICK,
            image: 'busybox',
            pull_policy: 'never',
            command: ['sh', '-c', JOURNAL],
            volumes: ['journal:/journal'],
          },
        ],
        service('db', 'serve 0.0.0.0', {
          build: { context: 'app', dockerfile: 'Dockerfile.db' },
          restart: 'unless-stopped',
          volumes: mounts,
          depends_on: ['journal'],
        }),
        // With a check in the image, it runs for longer than that needs to call it unhealthy.
        service('migrate', `job ${this.#chooses('imageCheck') ? 5 : 0}`, {
          build: 'app',
          ...built,
          ...(this.#chooses('jobRestart') && { restart: 'no' }),
          depends_on: ['db'],
        }),
        ...jobs.slice(1).map(key => service(key, 'job 0', { ...app, depends_on: { migrate: COMPLETED } })),
        service(web, `serve ${isOwn ? web : '0.0.0.0'}`, {
          ...app,
          healthcheck: isOwn ? ownCheck : { disable: true },
          depends_on: { [jobs.at(-1) ?? '']: COMPLETED },
        }),
        service('worker', 'serve 0.0.0.0', {
          ...app,
          ...(this.#chooses('workerRestart') && { restart: 'always' }),
          healthcheck: { disable: true },
          depends_on: [web],
        }),
        ...(this.hasSeed
          ? [service('seed', 'job 0', { ...app, healthcheck: { disable: true }, depends_on: ['db'] })]
          : []),
      ]),
      volumes: { journal: {}, ...(this.storage === 'named' && { rows: {} }) },
    }
  }
}
