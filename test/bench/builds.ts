import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installPlugins } from '../support/current-clients.ts'
import { CURRENT_DOCKER } from '../support/current-docker.ts'
import { run } from '../support/lab.ts'
import { Peer } from '../support/peer.ts'
import { timed, type Row } from './measure.ts'

const ENGINES = ['shoal', 'dockerd'] as const
type Engine = (typeof ENGINES)[number]
const BUILD_LIMIT_MS = 300_000
const COPIED_MIB = 500
const FILE_BYTES = 600

/** Builds a folder on one of the engines. */
type BuildFolder = (name: string, ...options: readonly string[]) => Promise<void>

interface Workload {
  readonly prepare: (folder: string) => void
  /** Before a round of both engines. */
  readonly change?: (folder: string, round: number) => void
  readonly build: (build: BuildFolder, round: number) => Promise<unknown>
}

const WORKLOADS: Readonly<Record<string, Workload>> = {
  'build.unchanged.30000': {
    prepare: folder => writeProject(join(folder, 'unchanged'), 30_000, ['FROM busybox', 'COPY . /src', 'RUN true']),
    build: build => build('unchanged'),
  },
  'build.changed.10000': {
    prepare: folder => writeProject(join(folder, 'changed'), 10_000, ['FROM busybox', 'COPY . /src', 'RUN true']),
    change: (folder, round) => writeFileSync(join(folder, 'changed/d7/f7'), `round ${round}`),
    build: build => build('changed'),
  },
  'build.anew': {
    prepare: folder => {
      const steps = (name: string, count: number): readonly string[] =>
        Array.from({ length: count }, (_, at) => `RUN echo ${name} >/out/${at}`)
      writeProject(join(folder, 'anew'), 10, [
        ...['FROM busybox AS one', 'WORKDIR /out', ...steps('one', 5)],
        ...['FROM busybox AS two', 'WORKDIR /out', ...steps('two', 5)],
        ...['FROM busybox', 'WORKDIR /out', 'COPY . .', 'COPY --from=one /out one', 'COPY --from=two /out two'],
        ...steps('three', 4),
      ])
    },
    build: build => build('anew', '--no-cache'),
  },
  'build.copied.500MB': {
    prepare: folder =>
      writeProject(join(folder, 'copied'), 10, [
        'FROM busybox AS made',
        `RUN head -c ${COPIED_MIB}000000 /dev/urandom >/large`,
        'FROM busybox',
        'ARG ROUND',
        'COPY --from=made /large /copy$ROUND',
      ]),
    build: (build, round) => build('copied', `--build-arg=ROUND=${round}`),
  },
  'build.four.at.once': {
    prepare: folder => {
      for (const name of ['a', 'b', 'c', 'd'])
        writeProject(join(folder, `four-${name}`), 200, [
          'FROM busybox',
          `LABEL name=${name}`,
          'COPY . /src',
          `RUN echo ${name} >/name`,
          'RUN cat /src/*/* >/all',
          'RUN rm -r /src',
        ])
    },
    build: build => Promise.all(['a', 'b', 'c', 'd'].map(name => build(`four-${name}`, '--no-cache'))),
  },
}

/** Names for `--only`: all of them, or one. */
export const BUILDS = ['build', ...Object.keys(WORKLOADS)]

/**
 * Builds by today's docker CLI here and on a real dockerd, in turn and of the same folders. A row has the best of all
 * rounds.
 */
export async function builds(
  chosen: readonly string[],
  rounds: number,
): Promise<readonly (Row & { readonly peer: number })[]> {
  await using peer = await Peer.up('shoalbuilds')
  const started = await peer.lab('start', '1')
  if (started.status !== 0) throw new Error(started.stderr)
  const folder = join(peer.folder, 'projects')
  const config = join(peer.folder, 'config')
  mkdirSync(folder)
  installPlugins(config)
  const docker = async (engine: Engine, ...args: readonly string[]): Promise<void> => {
    const socket = engine === 'dockerd' ? peer.socket() : join(peer.folder, 'h1/shoal.sock')
    const env = { DOCKER_HOST: `unix://${socket}`, DOCKER_CONFIG: config, BUILDKIT_PROGRESS: 'plain' }
    const { status, stderr } = await run(CURRENT_DOCKER.docker, args, { env, timeoutMs: BUILD_LIMIT_MS })
    if (status !== 0) throw new Error(`${engine}: docker ${args.join(' ')}: ${stderr.slice(-1000)}`)
  }
  await docker('shoal', 'import', '-c', 'CMD ["sh"]', join(peer.folder, 'busybox.tar'), 'busybox:latest')
  const rows: (Row & { readonly peer: number })[] = []
  for (const [name, { prepare, change, build }] of Object.entries(WORKLOADS)) {
    if (!chosen.includes('build') && !chosen.includes(name)) continue
    prepare(folder)
    const times: Record<Engine, number[]> = { shoal: [], dockerd: [] }
    // The first round fills the caches.
    for (let round = 0; round <= rounds; round++) {
      change?.(folder, round)
      for (const engine of round % 2 === 0 ? ENGINES : ENGINES.toReversed()) {
        // The other engine's writes are not this one's.
        spawnSync('sync')
        const buildFolder: BuildFolder = (project, ...options) =>
          docker(engine, 'build', ...options, '-t', `${project}:latest`, join(folder, project))
        const ms = await timed(() => build(buildFolder, round))
        if (round > 0) times[engine].push(ms)
      }
    }
    rows.push({ name, value: Math.min(...times.shoal), peer: Math.min(...times.dockerd), unit: 'ms' })
  }
  return rows
}

/** A folder of small files, a hundred in each directory, with a Dockerfile. */
function writeProject(folder: string, files: number, dockerfile: readonly string[]): void {
  for (let at = 0; at < files; at++) {
    const directory = join(folder, `d${Math.floor(at / 100)}`)
    if (at % 100 === 0) mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, `f${at % 100}`), `${at} `.repeat(FILE_BYTES / 6))
  }
  writeFileSync(join(folder, 'Dockerfile'), `${dockerfile.join('\n')}\n`)
}
