import {
  type CompoundEntityRef,
  getCompoundEntityRef,
  parseEntityRef,
  RELATION_DEPENDENCY_OF,
  RELATION_DEPENDS_ON,
  RELATION_OWNED_BY,
} from '@backstage/catalog-model';
import { type CatalogProcessor, processingResult } from '@backstage/plugin-catalog-node';
import { isMigration } from '@skein/backstage-plugin-common';
import type { MigrationEntity } from './entity';

/**
 * Accepts the kind Migration, and relates it to its owner and its datasets.
 *
 * No relation points to a migration. Whoever reads a group reads all its relations, and these would name the team's tables.
 */
export const migrationProcessor: CatalogProcessor = {
  getProcessorName: () => 'SkeinMigrationProcessor',

  validateEntityKind: async entity => isMigration(entity),

  async postProcessEntity(entity, _location, emit) {
    if (!isMigration(entity)) return entity;
    const relate = (
      source: CompoundEntityRef | undefined,
      type: string,
      target: CompoundEntityRef | undefined,
    ): void => {
      if (source && target) emit(processingResult.relation({ source, type, target }));
    };
    const { spec } = entity as MigrationEntity;
    const self = getCompoundEntityRef(entity);
    const [from, to] = [spec.source, spec.target].map(({ entityRef }) =>
      entityRef ? parseEntityRef(entityRef) : undefined,
    );
    relate(self, RELATION_OWNED_BY, parseEntityRef(spec.owner, { defaultKind: 'group' }));
    relate(self, RELATION_DEPENDS_ON, from);
    relate(self, RELATION_DEPENDENCY_OF, to);
    if (spec.lifecycle === 'committed') {
      relate(to, RELATION_DEPENDS_ON, from);
      relate(from, RELATION_DEPENDENCY_OF, to);
    }
    return entity;
  },
};
