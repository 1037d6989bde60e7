import { integer, size, text, texts, toggle, type Flag, type FlagValues } from '../command/flag.ts'
import { splitFields } from '../container/values.ts'

export const BUILD_FLAGS = {
  'add-host': texts('Add an /etc/hosts entry for RUN instructions: NAME:IP, or NAME:host-gateway'),
  allow: texts('Grant an entitlement: network.host, security.insecure or device'),
  annotation: texts('Annotation for a pushed or exported image: [LEVEL:]KEY=VALUE'),
  attest: texts('Attestation for the image, such as type=provenance,mode=max'),
  'build-arg': texts('Set a build argument (ARG): NAME=VALUE, or NAME to pass on its value from here'),
  'build-context': texts('Further context: NAME=FOLDER, NAME=URL, NAME=docker-image://IMAGE or NAME=oci-layout://DIR'),
  builder: text('Accepted for compatibility: only "default", the daemon', { isHidden: true }),
  'cache-from': texts('Cache to read: IMAGE, type=registry,ref=IMAGE or type=local,src=FOLDER', { value: 'strings' }),
  'cache-to': texts('Cache to write: type=inline, type=registry,ref=IMAGE or type=local,dest=FOLDER'),
  call: text('Examine the Dockerfile instead of building: check, outline or targets'),
  'cgroup-parent': text('Parent cgroup for RUN instructions'),
  check: toggle('Check the Dockerfile instead of building; short for --call check'),
  compress: toggle('Accepted for compatibility: the build context is never compressed'),
  'cpu-period': integer('CPU CFS period in microseconds'),
  'cpu-quota': integer('CPU CFS quota in microseconds per period'),
  'cpu-shares': integer('CPU shares relative to other containers (default 1024)', { short: 'c' }),
  'cpuset-cpus': text('CPUs to run on, such as 0-3 or 0,1'),
  'cpuset-mems': text('NUMA memory nodes to use, such as 0-3 or 0,1'),
  debug: toggle("Accepted for compatibility: buildx's own debug log", { short: 'D', isHidden: true }),
  'disable-content-trust': toggle('Accepted for compatibility: image signatures are not verified', { initial: true }),
  file: text('Path of the Dockerfile, or - for standard input (default PATH/Dockerfile)', { short: 'f' }),
  'force-rm': toggle('Remove intermediate containers also after a failed build'),
  iidfile: text('Write the image ID to this file'),
  isolation: text('Accepted for compatibility: isolation modes are for Windows'),
  label: texts('Label for the image: KEY=VALUE'),
  load: toggle("Keep the image in the daemon's store, also with --output"),
  memory: size('Memory limit for RUN instructions, such as 2g', { short: 'm' }),
  'memory-swap': memorySwap('Limit for memory and swap together; -1 for unlimited swap'),
  'metadata-file': text('Write digests and names of the result to this file, as JSON'),
  network: text('Network mode for RUN instructions, such as host or none'),
  'no-cache': toggle('Do not use the build cache'),
  'no-cache-filter': commas('Stage that does not use the build cache'),
  'no-rm': toggle('Keep intermediate containers', { isHidden: true }),
  output: texts('Where the result goes: FOLDER, - for a tar, or type=local|tar|oci|docker|image|registry|cacheonly,…', {
    short: 'o',
  }),
  platform: { ...commas('Platforms of the image, such as linux/amd64,linux/arm64'), value: 'string' },
  policy: texts('Only disabled=true: build although a Dockerfile.rego is there'),
  progress: text('Form of the progress: auto, tty, plain, quiet, none or rawjson'),
  provenance: text('Provenance attestation: true, false or mode=max'),
  pull: toggle('Always pull newer versions of base images'),
  push: toggle('Push the image to its registry'),
  quiet: toggle('Do not show the build output, only print the image ID', { short: 'q' }),
  rm: toggle('Remove intermediate containers (default true); false selects the classic builder', { initial: true }),
  sbom: text('Short for --attest type=sbom'),
  secret: texts('Secret for RUN --mount=type=secret: id=NAME,src=FILE or id=NAME,env=NAME'),
  'security-opt': commas('Not supported: RUN instructions have the default security options'),
  'shm-size': size('Size of /dev/shm, such as 128m'),
  squash: toggle('Not supported: use a multi-stage build instead'),
  ssh: texts('SSH agent for RUN --mount=type=ssh: default, NAME=SOCKET or NAME=KEYFILE'),
  tag: texts('Name for the image: NAME[:TAG]', { short: 't' }),
  target: text('Build stage to stop at'),
  ulimit: texts('Ulimit: NAME=SOFT[:HARD], such as nofile=1024:2048', { value: 'ulimit' }),
}
export type BuildFlags = FlagValues<typeof BUILD_FLAGS> & {
  /** By id: the data of secrets that the loader of a stack has decrypted or got from a command. */
  readonly secretData?: ReadonlyMap<string, Uint8Array>
}

/** The limits for RUN instructions, with their names in both build APIs. */
export const LIMIT_OPTIONS = [
  ['memory', 'memory'],
  ['memory-swap', 'memswap'],
  ['cpu-shares', 'cpushares'],
  ['cpu-period', 'cpuperiod'],
  ['cpu-quota', 'cpuquota'],
  ['cpuset-cpus', 'cpusetcpus'],
  ['cpuset-mems', 'cpusetmems'],
] as const

/** A flag with comma-separated values. */
function commas(help: string): Flag<readonly string[]> {
  return { ...texts(help, { value: 'strings' }), read: (given, before) => [...before, ...splitFields('', given)] }
}

function memorySwap(help: string): Flag<number | undefined> {
  const flag = size(help)
  return { ...flag, read: (given, before) => (given === '-1' ? -1 : flag.read(given, before)) }
}
