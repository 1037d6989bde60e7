/** The same files and steps under Compose on dockerd, as far as it has them. */
import { describe } from 'node:test'
import { CHAT, RABBITMQ, SHOP, WORDPRESS } from '../../../support/applications/examples.ts'
import { journey } from './journey.ts'

for (const example of [CHAT, SHOP, WORDPRESS, RABBITMQ]) describe(example.name, () => journey(example, 'compose'))
