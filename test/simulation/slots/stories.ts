/** The stories of the faults that the exploration has found. Each violated an invariant before its mend. */
import type { Story } from './explore.ts'

export const STORIES: Readonly<Record<string, Story>> = {
  "a drain's successor of a failed version crashes beside the good task for ever": {
    scenario: '2 replicated start-first pause crashes nothing',
    steps: ['update crashes', 4, 'drain n1'],
  },
  'a prepared successor keeps the last node from the replacement of a lost task': {
    scenario: '2 replicated stop-first pause crashes port',
    steps: ['update b', 1, 'lose n2'],
  },
  "a successor that was drained does not get its predecessor's port": {
    scenario: '2 replicated start-first pause crashes port',
    steps: ['update b', 0, 'drain n3'],
  },
  'a superseded update leaves two versions running in a slot': {
    scenario: '2 replicated start-first pause crashes port',
    steps: ['update b', 2, 'update crashes'],
  },
  'a stop-first task waits for ever for its own start-first successor': {
    scenario: '2 replicated mixed pause stuck nothing',
    steps: ['update b', 2, 'update stuck'],
  },
  'a resume stops a task for a successor without an image': {
    scenario: '3 replicated stop-first pause missing port',
    steps: ['update missing', 1, 'resume'],
  },
  'a resumed update without an image never comes to rest': {
    scenario: '1 replicated mixed pause missing addresses',
    steps: ['update missing', 2, 'resume'],
  },
  'a drained task stops for a new version that wanted its place, and has no image': {
    scenario: '3 replicated start-first rollback missing port restart=on-failure parallelism=2',
    steps: ['update missing', 0, 'drain n1'],
  },
  'an update waits for its deadline after a drain has stopped a task that is not restarted': {
    scenario: '2 replicated stop-first pause crashes nothing restart=none',
    steps: ['update b', 4, 'drain n1'],
  },
  'a resumed update waits for its deadline, although its only slot has given up': {
    scenario: '1 replicated stop-first continue crashes nothing restart=none',
    steps: ['update crashes', 6, 'resume'],
  },
}
