"""Operations across several stores, which requests, jobs and workers share."""
