"""Repair the data of earlier releases; docs/operations/upgrade.md has the steps for operators.

``registry`` lists the migrations that run by themselves, and ``scan`` records their progress.

module            releases      what it does
clean_renditions  up to 0.11.0  restricts the clean renditions of photos with a site's own watermark
job_terms         up to 1.0.0   erases the search terms that these releases' erasures leave in jobs
licences          up to 1.0.0   gives photos one licence, and finds the texts that a gate would flag
publication_times up to 1.0.0   gives photos that have been public their upload time as published_at
read_metadata     up to 0.11.0  reads rating and keyword paths; for older ones, exposure and texts
search_keys       up to 1.0.0   renews outdated or missing search keys, and the sort key of the name
signing_secret    up to 0.11.0  copies the signing secret of a data folder into the database
tombstones        up to 0.2.0   removes the texts and vectors that these releases' deletions leave
"""
