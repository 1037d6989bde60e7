/** For `node --import`. The log's thread, which loads it too, is left alone. */
import { isMainThread } from 'node:worker_threads'

if (isMainThread) (await import('./probe.ts')).installProbe()
