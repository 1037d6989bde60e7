/** Each common job is done in one place. These patterns find the usual ways of doing it again. */
import type { Fault, Source } from './tidy.ts'

interface Job {
  readonly job: string
  readonly home: string
  readonly sign: RegExp
  /** The paths that the rule applies to; by default the whole product. */
  readonly within?: RegExp
  /** Files that cannot use the home, and why. */
  readonly exceptions?: Readonly<Record<string, string>>
}

const MESSAGE = String.raw`(messageOf\(\w+\)|String\((error|cause)\)|[\w.?]*\b(message|Err)\b)`

export const JOBS: readonly Job[] = [
  { job: 'parse a duration', home: 'src/base/duration.ts', sign: /[(|:]ms\||\|ms\)|\[smhd?\]/ },
  { job: 'print a duration', home: 'src/base/duration.ts', sign: /\}µs`|'About an hour'/ },
  {
    job: 'stop a task',
    home: 'manager/orchestrator/stop-gate.ts',
    sign: /\.desire\(.*'(shutdown|remove)'|(update\(|object:).*desiredState: '(shutdown|remove)'/,
    exceptions: {
      'manager/orchestrator/resume-tasks.ts': 'drops replacements that do not serve, when a lost node returns',
      'manager/orchestrator/service-reconciler.ts': 'the service was removed',
      'manager/stack/forecast-nodes.ts': 'a rehearsal',
      'src/features/cluster-backups/manager/pull-images.ts': 'its one-off tasks never start',
      'src/features/previews/manager/admission.ts': 'the preview was removed',
    },
  },
  {
    job: 'fetch a URL',
    home: 'src/system/outgoing-http.ts',
    sign: /await fetch\((url|target|address|new URL|['`])/,
  },
  { job: 'parse a size', home: 'src/base/human-size.ts', sign: /\[b?kmg[a-z]*\]/i },
  {
    job: 'poll',
    home: 'src/base/async/poll.ts',
    sign: /while \(.*\)\s+await [\w.#]*clock\.sleep\([A-Z_]+[,)]/,
  },
  {
    job: 'delay a retry',
    home: 'src/base/async/backoff.ts',
    sign: /\* 2 \*\* [(a-zA-Z][\w.#(]*(?<=fail|failures|attempts?|count|misses|tries)|delayMs = Math\.min\(2 \*/,
  },
  {
    job: 'wait or abort',
    home: 'src/base/async/abort.ts',
    sign: /addEventListener\('abort', \(\) => (reject|resolve)\(/,
  },
  {
    job: 'run a program',
    home: 'src/system/run-program.ts',
    sign: /'node:child_process'/,
    exceptions: {
      'agent/kernel/linux/linux-processes.ts': "implements KernelProcesses, the agent's way, which has a twin",
      'src/cli/dashboard/browser.ts': 'the browser outlives the command',
      'src/client/ssh-connection.ts': 'the process is a connection',
      'src/machine/ssh/ssh-host.ts': "ssh's master runs beside the commands that use it",
      'src/node/manager-process.ts': 'the manager outlives the daemon',
    },
  },
  {
    job: 'replace a file',
    home: 'src/system/replace-file.ts',
    sign: /\.(new|next|tmp)['`](?=[^]*\brename(Sync)?\()|\brename(Sync)?\(.*(\.(new|tmp)['`]|UNFINISHED)/,
    exceptions: {
      'agent/build/run/cache-folders.ts': 'renames a folder',
      'agent/engine/snapshot/copy-snapshotter.ts': 'renames a folder',
      'src/platform/certificates/certificate-files.ts':
        'a key and its certificate are both written before either moves',
      'src/platform/storage/segment-log.ts': 'a spare file becomes a new segment, on a disk that has a twin',
    },
  },
  {
    job: 'copy a file that may shrink meanwhile',
    home: 'src/features/volumes/node/transfer/mirror-file.ts',
    sign: /import \{[^}]*\b(copyFile|cp)(Sync)?\b[^}]*\} from 'node:fs/,
    exceptions: {
      'agent/build/copy/copy-tree.ts': "copies from layers and the builder's own copy of a context",
      'agent/build/copy/shared-files.ts': 'copies from a layer',
      'agent/build/remote-context.ts': 'copies a finished download',
      'agent/engine/plugin/plugin-registry.ts': 'copies a finished download',
      'agent/engine/snapshot/copy-snapshotter.ts': 'copies a layer',
      'src/node/retired-state.ts': "copies the daemon's own file, without yielding",
      'src/platform/storage/level-store.ts': 'copies a database that is closed',
    },
  },
  {
    job: "read Node's private properties",
    home: 'src/base/node-internals.ts',
    sign: /\b(_handle|_(read|writ)ableState|_httpMessage|getCurrentBuffer|secureConnecting|process\.binding)\b/,
  },
  { job: 'compute a SHA-256', home: 'src/system/sha256.ts', sign: /\b(createHash|hash)\('sha256'/ },
  { job: "find a node's zone", home: 'src/api/swarm/labels/node-labels.ts', sign: /topology\.kubernetes\.io\/zone/ },
  {
    job: 'recognise an error for which hasRemoteCode() has no code',
    home: 'src/client/error-text.ts',
    sign: new RegExp(
      String.raw`(${MESSAGE}|\bsaid)\??\.(includes|startsWith|endsWith|match)\(['"/]|\.(test|exec)\(${MESSAGE}`,
    ),
    within: /^src\/(cli|client|machine|features\/[\w-]+\/cli)\b/,
    exceptions: { 'src/client/api-client.ts': "strips Docker's prefix from a message before it is shown" },
  },
]

export function findSecondWays(sources: readonly Source[]): Fault[] {
  return sources
    .filter(({ path }) => /^(src|agent|manager)\/.*(?<!\.test)\.tsx?$/.test(path))
    .flatMap(({ path, text }) =>
      JOBS.flatMap(({ job, home, sign, within, exceptions = {} }) => {
        const at = path === home || path in exceptions || within?.test(path) === false ? -1 : text.search(sign)
        return at < 0 ? [] : [{ path, line: text.slice(0, at).split('\n').length, text: `to ${job}, use ${home}` }]
      }),
    )
}
