import type { DistributionInspect } from '../../api/engine/engine-json.ts'
import type { StackFilesBackend } from '../../http/routes/stacks.ts'
import type { StackFileSources } from './stack-files.ts'

const REGISTRY_TIMEOUT_MS = 10_000

/** Loads the Compose code on first use: most daemons never need it. */
export function createStackFilesBackend(
  control: StackFileSources['control'],
  describeImage: (image: string, signal: AbortSignal) => Promise<DistributionInspect | undefined>,
): StackFilesBackend {
  const sources = (signal: AbortSignal): StackFileSources => ({
    control,
    signal,
    askRegistry: image =>
      describeImage(image, AbortSignal.any([signal, AbortSignal.timeout(REGISTRY_TIMEOUT_MS)])).catch(() => undefined),
  })
  return {
    // Neither touches a file: `write` exports a stack as Compose text, and `read` converts such text to a request.
    write: async (name, signal) => (await import('./stack-files.ts')).exportStackFile(name, sources(signal)),
    read: async (name, text, signal) => (await import('./stack-files.ts')).readStackFile(name, text, sources(signal)),
  }
}
