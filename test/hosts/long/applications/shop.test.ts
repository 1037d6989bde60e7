/** The shop with PostgreSQL, Redis, a migration and a worker, from deploy/examples, on a cluster. */
import { SHOP } from '../../../support/applications/examples.ts'
import { journey } from './journey.ts'

journey(SHOP, 'shoal')
