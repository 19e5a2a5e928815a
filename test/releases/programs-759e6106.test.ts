import { testPrograms } from './programs.fixture.ts'

testPrograms('759e6106', [])
